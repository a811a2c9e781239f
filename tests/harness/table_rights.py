"""Users with rights to tables, and the credentials that the catalog gives them."""

from harness.catalog import Rest
from harness.identities import Identity, allow, make_user

VEND = {"X-Iceberg-Access-Delegation": "vended-credentials"}
READ = ["s3tables:Get*", "s3tables:List*"]


def catalog_arn(warehouse, path=""):
    return f"arn:aws:s3tables:::bucket/{warehouse}" + (f"/{path}" if path else "")


def table_rights(warehouse, tables="*", action="s3tables:*"):
    """Statements for some tables of the namespace `db`."""
    return [allow(READ, [catalog_arn(warehouse), catalog_arn(warehouse, "namespace/db")]),
            allow(action, catalog_arn(warehouse, f"table/db/{tables}"))]


def prefix_rights(warehouse, prefix, action="s3:*"):
    return [allow(action, f"arn:aws:s3:::{warehouse}/{prefix}*"),
            allow("s3:ListBucket", f"arn:aws:s3:::{warehouse}", Condition={"StringLike": {"s3:prefix": f"{prefix}*"}})]


def catalog_user(server, warehouse, statements, owner=None):
    """A plain catalog client for a new user, who is its attribute `user`. `owner` is the user's account."""
    user = make_user(owner or server, statements)
    rest = Rest(server, warehouse, user)
    rest.user = user
    return rest


def vended(server, response):
    """The identity in a response that carries storage credentials."""
    [entry] = response["storage-credentials"]
    return Identity(server, *(entry["config"][f"s3.{name}"]
                              for name in ("access-key-id", "secret-access-key", "session-token")))


def prefix_of(metadata):
    return metadata["location"].split("/", 3)[3] + "/"
