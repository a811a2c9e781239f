"""The address of an Iceberg REST catalog whose files are in Firn, in the form that each engine takes."""

import dataclasses

from harness import example_stack
from harness.catalog import catalog_uri
from harness.server import FirnServer

REGION = "us-east-1"


@dataclasses.dataclass(frozen=True)
class RestCatalog:
    name: str  # Engines attach the catalog under this name.
    uri: str
    warehouse: str
    storage: FirnServer
    oauth: bool = False  # Whether the catalog takes the S3 keys as OAuth2 client credentials.

    @property
    def credential(self) -> str:
        return f"{self.storage.access_key}:{self.storage.secret_key}"

    @property
    def token_uri(self) -> str:
        return f"{self.uri}/v1/oauth/tokens"

    def client_properties(self) -> dict[str, str]:
        """For Iceberg's Java library and for PyIceberg. Firn's catalog supplies the S3 settings itself."""
        properties = {"uri": self.uri, "warehouse": self.warehouse, "s3.access-key-id": self.storage.access_key,
                      "s3.secret-access-key": self.storage.secret_key}
        if self.oauth:
            return properties | {"credential": self.credential}
        return properties | {"client.region": REGION, "s3.endpoint": self.storage.endpoint,
                             "s3.path-style-access": "true"}

    def java_properties(self) -> dict[str, str]:
        """The table cache is off, so that an engine sees other engines' commits at once."""
        file_io = {} if self.oauth else {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO"}
        return self.client_properties() | file_io | {"cache-enabled": "false"}

    def trino_properties(self) -> dict[str, str]:
        """The settings of deploy/examples, with S3 keys in place of vended credentials."""
        properties = example_stack.trino_catalog(self.storage.endpoint, self.warehouse, self.credential)
        del properties["iceberg.rest-catalog.vended-credentials-enabled"]
        if not self.oauth:
            del properties["iceberg.rest-catalog.security"], properties["iceberg.rest-catalog.oauth2.credential"]
        return properties | {"iceberg.rest-catalog.uri": self.uri, "s3.aws-access-key": self.storage.access_key,
                             "s3.aws-secret-key": self.storage.secret_key}


def firn_catalog(server: FirnServer, bucket: str) -> RestCatalog:
    """Firn's own catalog for an existing bucket."""
    name = f"{bucket.replace('-', '_')}_{server.port}"
    return RestCatalog(name, catalog_uri(server), bucket, server, oauth=True)
