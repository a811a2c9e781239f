terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

variable "endpoint" { type = string }
variable "control_endpoint" { type = string }

provider "aws" {
  region                  = "us-east-1"
  s3_use_path_style       = true
  skip_metadata_api_check = true
  max_retries             = 2

  endpoints {
    s3        = var.endpoint
    iam       = var.endpoint
    sts       = var.endpoint
    s3control = var.control_endpoint
  }
}

resource "aws_s3_bucket" "lake" {
  bucket        = "lake"
  force_destroy = true
  tags          = { team = "data" }
}

resource "aws_s3_bucket_policy" "lake" {
  bucket = aws_s3_bucket.lake.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Deny"
      Principal = { AWS = aws_iam_user.loader.arn }
      Action    = "s3:PutObject"
      Resource  = "${aws_s3_bucket.lake.arn}/in/frozen/*"
    }]
  })
}

resource "aws_s3_bucket_versioning" "lake" {
  bucket = aws_s3_bucket.lake.id
  versioning_configuration { status = "Enabled" }
}

resource "aws_s3_bucket_lifecycle_configuration" "lake" {
  bucket = aws_s3_bucket_versioning.lake.id
  rule {
    id     = "old"
    status = "Enabled"
    filter { prefix = "in/" }
    expiration { days = 30 }
    noncurrent_version_expiration { noncurrent_days = 7 }
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "lake" {
  bucket = aws_s3_bucket.lake.id
  rule {
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
  }
}

resource "aws_s3_bucket_public_access_block" "lake" {
  bucket              = aws_s3_bucket.lake.id
  block_public_policy = true
}

resource "aws_iam_user" "loader" {
  name = "loader"
  path = "/jobs/"
  tags = { team = "data" }
}

resource "aws_iam_access_key" "loader" {
  user = aws_iam_user.loader.name
}

resource "aws_iam_user_policy" "write" {
  name = "write"
  user = aws_iam_user.loader.name
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "s3:PutObject", Resource = "${aws_s3_bucket.lake.arn}/in/*" }]
  })
}

resource "aws_iam_group" "jobs" {
  name = "jobs"
}

resource "aws_iam_user_group_membership" "loader" {
  user   = aws_iam_user.loader.name
  groups = [aws_iam_group.jobs.name]
}

resource "aws_iam_policy" "read" {
  name        = "read"
  description = "Reads the lake"
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "s3:GetObject", Resource = "${aws_s3_bucket.lake.arn}/*" }]
  })
}

resource "aws_iam_role" "reader" {
  name = "reader"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { AWS = aws_iam_user.loader.arn } }]
  })
}

resource "aws_iam_role_policy_attachment" "reader" {
  role       = aws_iam_role.reader.name
  policy_arn = aws_iam_policy.read.arn
}

output "key" {
  value     = { id = aws_iam_access_key.loader.id, secret = aws_iam_access_key.loader.secret }
  sensitive = true
}
