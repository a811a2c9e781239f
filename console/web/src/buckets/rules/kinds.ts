import { node, type XmlNode } from "../api/documents";
import { at, childrenOf, type Field, nodesAt, type RuleKind, textsAt, withNodes } from "./fields";

const EVENTS = [
  "s3:ObjectCreated:*",
  "s3:ObjectRemoved:*",
  "s3:ObjectTagging:*",
  "s3:ObjectRestore:*",
  "s3:ObjectAccessed:*",
  "s3:LifecycleExpiration:*",
  "s3:LifecycleTransition",
];

function keyFilter(label: "Prefix" | "Suffix"): Field {
  const path = ["Filter", "S3Key", "FilterRule"];
  const name = label.toLowerCase();
  const isOwn = (filter: XmlNode) => textsAt(filter, ["Name"])[0]?.toLowerCase() === name;
  return {
    label,
    input: "text",
    read: (rule) => nodesAt(rule, path).flatMap((filter) => (isOwn(filter) ? textsAt(filter, ["Value"]) : [])),
    write: (rule, values) => {
      const own = values.map((value) => node("FilterRule", [node("Name", name), node("Value", value)]));
      return withNodes(rule, path, [...nodesAt(rule, path).filter((filter) => !isOwn(filter)), ...own]);
    },
  };
}

export const EVENT_RULES: RuleKind = {
  title: "Event notifications",
  description: "Sends changes to a target of firn event-target.",
  noun: "event rule",
  subresource: "notification",
  root: "NotificationConfiguration",
  rule: /^(Queue|Topic|CloudFunction)Configuration$/,
  hasNoDelete: true,
  readAction: "s3:GetBucketNotification",
  writeAction: "s3:PutBucketNotification",
  alsoNeeds: (bucket) => [{ action: "s3:ListBucket", bucket }],
  isLocal: true,
  targets: { path: "event-targets", action: "firn:ListEventTargets" },
  newRule: () => node("QueueConfiguration", [node("Event", "s3:ObjectCreated:*")]),
  fieldsOf: ({ name }) => [
    { label: "Name", input: "text", ...at("Id") },
    { label: "Target", input: "target", required: true, ...at(name.replace("Configuration", "")) },
    { label: "Events", input: "choices", choices: EVENTS, required: true, ...at("Event") },
    keyFilter("Prefix"),
    keyFilter("Suffix"),
  ],
};

export const CORS_RULES: RuleKind = {
  title: "CORS",
  description: "Lets web pages of other origins use the bucket.",
  noun: "CORS rule",
  subresource: "cors",
  root: "CORSConfiguration",
  rule: /^CORSRule$/,
  readAction: "s3:GetBucketCORS",
  writeAction: "s3:PutBucketCORS",
  newRule: () => node("CORSRule", [node("AllowedMethod", "GET")]),
  fieldsOf: () => [
    { label: "Name", input: "text", ...at("ID") },
    {
      label: "Origins",
      description: "One in each line, such as https://app.example.com. An origin may have one *.",
      input: "lines",
      required: true,
      ...at("AllowedOrigin"),
    },
    {
      label: "Methods",
      input: "choices",
      choices: ["GET", "HEAD", "PUT", "POST", "DELETE"],
      required: true,
      ...at("AllowedMethod"),
    },
    { label: "Allowed headers", description: "One in each line, or *.", input: "lines", ...at("AllowedHeader") },
    { label: "Exposed headers", description: "One in each line.", input: "lines", ...at("ExposeHeader") },
    { label: "Seconds to cache", input: "number", ...at("MaxAgeSeconds") },
  ],
};

/** A filter with tags has its prefix in And. */
const FILTER_PREFIX: Field = {
  label: "Prefix",
  input: "text",
  read: (rule) => [...textsAt(rule, ["Filter", "Prefix"]), ...textsAt(rule, ["Filter", "And", "Prefix"])],
  write: (rule, values) => {
    const conditions = nodesAt(rule, ["Filter"]).flatMap((filter) =>
      childrenOf(childrenOf(filter, "And")[0] ?? filter),
    );
    const all = [
      ...values.map((value) => node("Prefix", value)),
      ...conditions.filter(({ name }) => name !== "Prefix"),
    ];
    return withNodes(rule, ["Filter"], [node("Filter", all.length > 1 ? [node("And", all)] : all)]);
  },
};

function replicationFields(rule: XmlNode): Field[] {
  // A rule of S3's first schema has no filter, no priority and no choice about delete markers.
  const byVersion: Field[] =
    childrenOf(rule, "Filter").length === 0
      ? [{ label: "Prefix", input: "text", ...at("Prefix") }]
      : [
          FILTER_PREFIX,
          { label: "Priority", input: "number", required: true, ...at("Priority") },
          { label: "Delete markers", input: "switch", ...at("DeleteMarkerReplication", "Status") },
        ];
  return [
    { label: "Name", input: "text", ...at("ID") },
    { label: "Target", input: "target", required: true, ...at("Destination", "Bucket") },
    ...byVersion,
    { label: "Existing objects", input: "switch", ...at("ExistingObjectReplication", "Status") },
    { label: "Enabled", input: "switch", ...at("Status") },
  ];
}

export const REPLICATION_RULES: RuleKind = {
  title: "Replication",
  description: "Copies new versions to a target of firn replication-target. It needs versioning.",
  noun: "replication rule",
  subresource: "replication",
  root: "ReplicationConfiguration",
  rule: /^Rule$/,
  readAction: "s3:GetReplicationConfiguration",
  writeAction: "s3:PutReplicationConfiguration",
  alsoNeeds: (bucket) => [
    { action: "s3:GetObjectVersion", bucket, within: "all" },
    { action: "firn:AddReplicationTarget" },
  ],
  isLocal: true,
  targets: { path: "replication-targets", action: "firn:ListReplicationTargets" },
  newRule: (others) =>
    node("Rule", [
      node("Status", "Enabled"),
      node("Priority", String(1 + Math.max(0, ...others.map((other) => Number(textsAt(other, ["Priority"])[0] ?? 0))))),
      node("Filter", []),
      node("DeleteMarkerReplication", [node("Status", "Disabled")]),
    ]),
  fieldsOf: replicationFields,
};
