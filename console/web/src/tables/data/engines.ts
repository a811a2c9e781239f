// The settings that connect each engine to a warehouse. A test compares them with docs/tables/engines.md.
import type { TableName } from "./names";

export interface Connection {
  /** The S3 port, without a trailing slash. */
  endpoint: string;
  region: string;
  table: TableName;
  /** Whether the engine reads the files with the access key, and not with credentials from the catalog. */
  s3Keys: boolean;
}

export interface Engine {
  name: string;
  /** Whether `s3Keys` has an effect. The other engines always use the access key. */
  canVend: boolean;
  instructions: (connection: Connection) => string;
  settings: (connection: Connection) => string;
  query: (connection: Connection) => string;
}

type Pairs = [string, string][];

const CREDENTIAL = "KEY:SECRET";
const DELEGATION = "header.X-Iceberg-Access-Delegation";
const S3_KEYS: Pairs = [
  ["s3.access-key-id", "KEY"],
  ["s3.secret-access-key", "SECRET"],
];
const VENDED: Pairs = [[DELEGATION, "vended-credentials"]];
const SPARK_JARS = [
  "org.apache.iceberg:iceberg-spark-runtime-3.5_2.12:1.10.0",
  "org.apache.iceberg:iceberg-aws-bundle:1.10.0",
];
/** Catalog names that an engine has already, or that it cannot take. */
const RESERVED = /^(\d.*|default|default_catalog|information_schema|main|memory|spark_catalog|system|temp)$/;

const catalogUri = ({ endpoint }: Connection) => `${endpoint}/_iceberg`;
const tokenUri = (connection: Connection) => `${catalogUri(connection)}/v1/oauth/tokens`;
const onlyIf = (condition: boolean, ...pairs: Pairs): Pairs => (condition ? pairs : []);

/** The name under which an engine attaches the warehouse. */
function alias({ table }: Connection): string {
  const name = table.warehouse.toLowerCase().replace(/[^a-z0-9]/g, "_");
  return RESERVED.test(name) ? `firn_${name}` : name;
}

const quoted = (mark: string) => (text: string) => mark + text.replaceAll(mark, mark + mark) + mark;
const sqlString = quoted("'");
const doubleQuoted = quoted('"');
const backquoted = quoted("`");
const clickHouseQuoted = (mark: string, text: string) => quoted(mark)(text.replaceAll("\\", "\\\\"));

/** Invisible characters are escaped, so that the code does what it shows. */
function pythonString(text: string): string {
  const escape = (character: string) => `\\U${(character.codePointAt(0) ?? 0).toString(16).padStart(8, "0")}`;
  return JSON.stringify(text).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, escape);
}

function propertiesFile(pairs: Pairs): string {
  const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return pairs.map(([name, value]) => `${name}=${value.replace(/[^!-[\]-~]/g, escape)}`).join("\n");
}

function restProperties(connection: Connection): Pairs {
  return [
    ["uri", catalogUri(connection)],
    ["warehouse", connection.table.warehouse],
    ["credential", CREDENTIAL],
  ];
}

/** For engines that use Iceberg's Java library. */
const javaProperties = (connection: Connection): Pairs => [
  ...restProperties(connection),
  ...(connection.s3Keys ? S3_KEYS : VENDED),
];

const select = (...names: string[]) => `SELECT * FROM ${names.join(".")} LIMIT 10;`;

/** For engines that write a nested namespace as one schema name. */
function selectWithSchema(connection: Connection): string {
  const { namespace, name } = connection.table;
  return select(...[alias(connection), namespace.join("."), name].map(doubleQuoted));
}

const pyIceberg: Engine = {
  name: "PyIceberg",
  canVend: true,
  instructions: () => "Run this in Python.",
  settings(connection) {
    const pairs = [...restProperties(connection), ...onlyIf(connection.s3Keys, ...S3_KEYS, [DELEGATION, "none"])];
    const lines = pairs.map(([name, value]) => `    ${pythonString(name)}: ${pythonString(value)},\n`);
    return `from pyiceberg.catalog import load_catalog\n\ncatalog = load_catalog("firn", **{\n${lines.join("")}})`;
  },
  query: ({ table }) =>
    `table = catalog.load_table((${[...table.namespace, table.name].map(pythonString).join(", ")}))\n` +
    "print(table.scan(limit=10).to_arrow())",
};

const spark: Engine = {
  name: "Spark",
  canVend: true,
  instructions: () => "Add this to conf/spark-defaults.conf. The jars are those for Spark 3.5.",
  settings(connection) {
    const prefix = `spark.sql.catalog.${alias(connection)}`;
    const pairs: Pairs = [["type", "rest"], ...javaProperties(connection), ["cache-enabled", "false"]];
    return propertiesFile([
      ["spark.jars.packages", SPARK_JARS.join(",")],
      ["spark.sql.extensions", "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"],
      [prefix, "org.apache.iceberg.spark.SparkCatalog"],
      ...pairs.map(([name, value]): [string, string] => [`${prefix}.${name}`, value]),
    ]);
  },
  query: (connection) =>
    select(...[alias(connection), ...connection.table.namespace, connection.table.name].map(backquoted)),
};

const trino: Engine = {
  name: "Trino",
  canVend: true,
  instructions: (connection) => `Save this as etc/catalog/${alias(connection)}.properties.`,
  settings(connection) {
    const { warehouse, namespace, name } = connection.table;
    const hasCapitals = [...namespace, name].some((part) => part !== part.toLowerCase());
    return propertiesFile([
      ["connector.name", "iceberg"],
      ["iceberg.catalog.type", "rest"],
      ["iceberg.rest-catalog.uri", catalogUri(connection)],
      ["iceberg.rest-catalog.warehouse", warehouse],
      ["iceberg.rest-catalog.security", "OAUTH2"],
      ["iceberg.rest-catalog.oauth2.credential", CREDENTIAL],
      ...onlyIf(!connection.s3Keys, ["iceberg.rest-catalog.vended-credentials-enabled", "true"]),
      ...onlyIf(namespace.length > 1, ["iceberg.rest-catalog.nested-namespace-enabled", "true"]),
      ...onlyIf(hasCapitals, ["iceberg.rest-catalog.case-insensitive-name-matching", "true"]),
      ["fs.native-s3.enabled", "true"],
      ["s3.endpoint", connection.endpoint],
      ["s3.region", connection.region],
      ["s3.path-style-access", "true"],
      ...onlyIf(connection.s3Keys, ["s3.aws-access-key", "KEY"], ["s3.aws-secret-key", "SECRET"]),
    ]);
  },
  query: selectWithSchema,
};

const flink: Engine = {
  name: "Flink",
  canVend: true,
  instructions: () =>
    "Run this in Flink SQL. Flink needs the jars iceberg-flink-runtime and iceberg-aws-bundle, and Hadoop's client.",
  settings(connection) {
    const parents = connection.table.namespace.slice(0, -1);
    const pairs: Pairs = [
      ["type", "iceberg"],
      ["catalog-type", "rest"],
      ...javaProperties(connection),
      ...onlyIf(parents.length > 0, ["base-namespace", parents.join(".")]),
    ];
    const options = pairs.map((pair) => `\n  ${pair.map(sqlString).join(" = ")}`);
    return `CREATE CATALOG ${backquoted(alias(connection))} WITH (${options.join(",")});`;
  },
  query: (connection) =>
    select(...[alias(connection), ...connection.table.namespace.slice(-1), connection.table.name].map(backquoted)),
};

const duckDb: Engine = {
  name: "DuckDB",
  canVend: false,
  instructions: () => "Run this in DuckDB, with the extensions httpfs and iceberg.",
  settings(connection) {
    const { host, protocol } = new URL(connection.endpoint);
    const nested = connection.table.namespace.length > 1 ? ",\n  SUPPORT_NESTED_NAMESPACES true" : "";
    return `CREATE SECRET (
  TYPE s3, KEY_ID 'KEY', SECRET 'SECRET', REGION ${sqlString(connection.region)},
  ENDPOINT ${sqlString(host)}, URL_STYLE 'path', USE_SSL ${String(protocol === "https:")});
ATTACH ${sqlString(connection.table.warehouse)} AS ${doubleQuoted(alias(connection))} (
  TYPE iceberg, ENDPOINT ${sqlString(catalogUri(connection))},
  CLIENT_ID 'KEY', CLIENT_SECRET 'SECRET',
  OAUTH2_SERVER_URI ${sqlString(tokenUri(connection))}${nested});`;
  },
  query: selectWithSchema,
};

const clickHouse: Engine = {
  name: "ClickHouse",
  canVend: false,
  instructions: () => "Run this in the ClickHouse client.",
  settings(connection) {
    const text = (value: string) => clickHouseQuoted("'", value);
    const { warehouse } = connection.table;
    return `SET allow_database_iceberg = 1;
CREATE DATABASE ${backquoted(alias(connection))}
ENGINE = DataLakeCatalog(${text(catalogUri(connection))}, 'KEY', 'SECRET')
SETTINGS catalog_type = 'rest', warehouse = ${text(warehouse)}, vended_credentials = false,
  catalog_credential = '${CREDENTIAL}',
  oauth_server_uri = ${text(tokenUri(connection))},
  storage_endpoint = ${text(`${connection.endpoint}/${warehouse}`)};`;
  },
  query: (connection) =>
    select(
      backquoted(alias(connection)),
      clickHouseQuoted("`", [...connection.table.namespace, connection.table.name].join(".")),
    ),
};

export const ENGINES = [pyIceberg, spark, trino, flink, duckDb, clickHouse] as const;

/** A Python program that creates the table with three rows. */
export function firstTableProgram(connection: Connection): string {
  const { namespace, name } = connection.table;
  return `import pyarrow
${pyIceberg.settings(connection)}
rows = pyarrow.table({"id": [1, 2, 3], "city": ["Bern", "Oslo", "Quito"]})
catalog.create_namespace_if_not_exists(${pythonString(namespace.join("."))})
catalog.create_table(${pythonString([...namespace, name].join("."))}, rows.schema).append(rows)`;
}
