"""AWS SDK for JavaScript v3, installed by npm."""

from compat import npm_projects
from harness.programs import find_program, run

PROGRAM = """
import { S3Client, CreateBucketCommand, PutObjectCommand, GetObjectCommand, HeadObjectCommand, DeleteObjectsCommand,
         ListObjectsV2Command, CopyObjectCommand } from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { Readable } from 'stream';
import assert from 'assert';
const s3 = new S3Client({ endpoint: process.env.AWS_ENDPOINT_URL, region: 'us-east-1', forcePathStyle: true, maxAttempts: 1 });
const Bucket = process.argv[2];
if (Bucket.endsWith('-new')) await s3.send(new CreateBucketCommand({ Bucket }));
for (const ChecksumAlgorithm of ['CRC32', 'CRC32C', 'SHA1', 'SHA256']) {
  await s3.send(new PutObjectCommand({ Bucket, Key: ChecksumAlgorithm, Body: 'hello', ChecksumAlgorithm }));
  const got = await s3.send(new GetObjectCommand({ Bucket, Key: ChecksumAlgorithm, ChecksumMode: 'ENABLED' }));
  assert.equal(await got.Body.transformToString(), 'hello');
}
const body = Buffer.alloc(12 * 1024 * 1024, 'abcdefg');
const chunks = async function* () { for (let i = 0; i < body.length; i += 100000) yield body.subarray(i, i + 100000); };
await new Upload({ client: s3, params: { Bucket, Key: 'large', Body: Readable.from(chunks()) }, partSize: 5 * 1024 * 1024 }).done();
const large = await s3.send(new GetObjectCommand({ Bucket, Key: 'large' }));
assert(body.equals(Buffer.from(await large.Body.transformToByteArray())));
const tail = await s3.send(new GetObjectCommand({ Bucket, Key: 'large', Range: 'bytes=-3' }));
assert.equal(await tail.Body.transformToString(), body.subarray(-3).toString());
await s3.send(new PutObjectCommand({ Bucket, Key: 'stream', Body: Readable.from([Buffer.from('one'), Buffer.from('two')]),
                                     ContentLength: 6, ChecksumAlgorithm: 'CRC32' }));
await assert.rejects(s3.send(new PutObjectCommand({ Bucket, Key: 'stream', Body: 'x', IfNoneMatch: '*' })),
                     (e) => e.$metadata.httpStatusCode === 412);
await assert.rejects(s3.send(new HeadObjectCommand({ Bucket, Key: 'none' })), (e) => e.name === 'NotFound');
await s3.send(new CopyObjectCommand({ Bucket, Key: 'copy', CopySource: `${Bucket}/large` }));
const listed = await s3.send(new ListObjectsV2Command({ Bucket }));
assert.deepEqual(listed.Contents.map((o) => o.Key), ['CRC32', 'CRC32C', 'SHA1', 'SHA256', 'copy', 'large', 'stream']);
await s3.send(new DeleteObjectsCommand({ Bucket, Delete: { Objects: listed.Contents.map(({ Key }) => ({ Key })) } }));
console.log('all passed');
"""


def test_the_sdk_for_javascript(server, bucket, tmp_path):
    node = find_program("node")
    assert node, "node is not installed: ./dev test installs it"
    npm_projects.install("aws-sdk", tmp_path)
    (tmp_path / "program.mjs").write_text(PROGRAM)
    # The production profile's key may not create a bucket.
    target = f"{bucket}-new" if server is server.administrator else bucket
    trust = {"NODE_EXTRA_CA_CERTS": str(server.ca_file or "")}
    assert "all passed" in run(server, [node, "program.mjs", target], tmp_path, trust)
