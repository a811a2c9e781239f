"""Every public method of minio-js, on MinIO and on Firn. minio_js.mjs evaluates the calls."""

import json
import pathlib
import shutil

import pytest

from compat import npm_projects
from harness import client_comparison
from harness.client_comparison import (
    EVENT_FIELDS,
    RULE_FIELDS,
    Case,
    Comparison,
    fetch,
    fill,
    post_form,
    run_driver,
    traced,
    upload,
)
from harness.client_store import PUBLIC, QUEUE
from harness.programs import find_program

pytestmark = pytest.mark.engines
stores = client_comparison.stores
LAKE, DATA = "call('lake')", "call('lake', 'data.csv')"
GET = "{method: 'GET', bucketName: 'lake', objectName: 'data.csv'}"
EMPTY_SHA256 = "'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'"
EXISTS = "client.bucketExists('lake')"
NEW = "new Minio.CopyDestinationOptions({Bucket: 'lake', Object: 'new'})"
POLICY = """(policy => (policy.setBucket('lake'), policy.setKey('new'), policy.setContentType('text/plain'),
    policy.setExpires(new Date('2050-01-01')), client.presignedPostPolicy(policy)))(client.newPostPolicy())"""


def source(key):
    return f"new Minio.CopySourceOptions({{Bucket: 'lake', Object: '{key}'}})"


def post(form):
    return post_form(form["postURL"], form["formData"])


CASES = [
    Case("makeBucket", "call('pond')", changes="buckets"),
    Case("bucketExists", "[await call('lake'), await call('none')]"),
    Case("listBuckets", "call()", "pond"),
    Case("removeBucket", "call('pond')", "pond", "buckets"),
    Case("removeBucket: not empty", LAKE, fails=True),
    Case("getBucketRegion", "byCallback(done => call('lake', done))"),
    Case("getBucketRegionAsync", LAKE),
    Case("listObjects", LAKE),
    Case("listObjects: versions", "call('lake', '', true, {IncludeVersion: true})", "versioned overwritten"),
    Case("listObjectsQuery", "call('lake', '', '', {Delimiter: '', MaxKeys: 10})"),
    Case("listObjectsV2", "call('lake', '', true)"),
    Case("listObjectsV2Query", "call('lake', '', '', '/', 10, '')"),
    Case("listObjectsV2WithMetadata", LAKE),
    Case("putObject", "call('lake', 'new', 'text', 4, {'Content-Type': 'text/plain', a: 'b'})", "versioned", "objects"),
    Case("putObject: parts", """(client.partSize = 5 << 20, client.overRidePartSize = true,
         call('lake', 'new', Buffer.alloc(11 << 20), 11 << 20, {'Content-Type': 'text/plain'}))""", changes="objects"),
    Case("fPutObject", "call('lake', 'new', 'local.txt')", changes="objects"),
    Case("copyObject", f"call({source('data.csv')}, {NEW})", changes="objects"),
    Case("copyObject: by names", "call('lake', 'new', '/lake/data.csv')", changes="objects"),
    Case("composeObject", f"call({NEW}, [{source('large')}, {source('data.csv')}])", "large", "objects"),
    Case("getObject", DATA),
    Case("getObject: missing", "call('lake', 'none')", fails=True),
    Case("getPartialObject", "call('lake', 'data.csv', 2, 3)"),
    Case("fGetObject", "call('lake', 'data.csv', 'got')", changes="files"),
    Case("statObject", DATA, "versioned"),
    Case("selectObjectContent", """call('lake', 'data.csv', {expression: 'select * from S3Object',
         expressionType: 'SQL', inputSerialization: {CSV: {}}, outputSerialization: {CSV: {}}})
         .then(rows => rows.getRecords().toString())"""),
    Case("removeObject", DATA, "versioned", "objects"),
    Case("removeObject: forced", "call('lake', 'dir', {forceDelete: true})", "versioned", "objects"),
    Case("removeObjects", "call('lake', ['data.csv', 'none'])", changes="objects"),
    Case("initiateNewMultipartUpload", "({uploadId: await call('lake', 'parts', {})})", changes="uploads"),
    Case("uploadPart", "call({bucketName: 'lake', objectName: 'parts', uploadID: '$upload', partNumber: 2, "
         "headers: {'x-amz-copy-source': '/lake/data.csv'}})", "upload", "uploads"),
    Case("completeMultipartUpload", "call('lake', 'parts', '$upload', [{part: 1, etag: '$etag'}])", "upload",
         "objects"),
    Case("abortMultipartUpload", "call('lake', 'parts', '$upload')", "upload", "uploads"),
    Case("findUploadId", "call('lake', 'parts')", "upload"),
    Case("listIncompleteUploads", "call('lake', 'parts', true)", "upload"),
    Case("listIncompleteUploadsQuery", "call('lake', 'parts', '', '', '')", "upload"),
    Case("removeIncompleteUpload", "call('lake', 'parts')", "upload", "uploads"),
    Case("presignedUrl", "call('GET', 'lake', 'data.csv')", then=fetch),
    Case("presignedGetObject", DATA, then=fetch),
    Case("presignedPutObject", "call('lake', 'new')", changes="objects", then=upload),
    Case("newPostPolicy", POLICY, changes="objects", then=post),
    Case("presignedPostPolicy", POLICY, "versioned", "objects", then=post),
    Case("listenBucketNotification", "firstEvent(call('lake', '', '', ['s3:ObjectCreated:*']))", "traffic"),
    Case("setBucketVersioning", "call('lake', {Status: 'Enabled'})", changes="versioning"),
    Case("getBucketVersioning", LAKE, "versioned"),
    Case("setBucketTagging", "call('lake', {team: 'data'})", changes="tags"),
    Case("getBucketTagging", LAKE, "tags"),
    Case("removeBucketTagging", LAKE, "tags", "tags"),
    Case("setObjectTagging", "call('lake', 'data.csv', {team: 'data'})", changes="object_tags"),
    Case("getObjectTagging", DATA, "object_tags"),
    Case("removeObjectTagging", DATA, "object_tags", "object_tags"),
    Case("setBucketPolicy", f"call('lake', '{PUBLIC}')", changes="policy"),
    Case("setBucketPolicy: empty", "call('lake', '')", "policy", "policy"),
    Case("getBucketPolicy", LAKE, "policy", then=json.loads),
    Case("setBucketLifecycle", "call('lake', {Rule: [{ID: 'old', Status: 'Enabled', Filter: {Prefix: 'logs/'}, "
         "Expiration: {Days: 900}}]})", changes="lifecycle"),
    Case("getBucketLifecycle", LAKE, "lifecycle"),
    Case("removeBucketLifecycle", LAKE, "lifecycle", "lifecycle"),
    Case("setBucketEncryption", LAKE, changes="encryption"),
    Case("getBucketEncryption", LAKE, "encryption"),
    Case("removeBucketEncryption", LAKE, "encryption", "encryption"),
    Case("setBucketNotification", f"""((config, queue) => (queue.setId('puts'), queue.addEvent(Minio.ObjectCreatedAll),
         config.add(queue), call('lake', config)))(new Minio.NotificationConfig(), new Minio.QueueConfig('{QUEUE}'))""",
         changes="notification"),
    Case("getBucketNotification", LAKE, "notification"),
    Case("removeAllBucketNotification", LAKE, "notification", "notification"),
    Case("setBucketReplication", """call('lake', {role: '$arn', rules: [{ID: 'first', Status: 'Enabled', Priority: 1,
         DeleteMarkerReplication: {Status: 'Disabled'}, DeleteReplication: {Status: 'Disabled'},
         Filter: {Prefix: 'logs/'}, Destination: {Bucket: 'arn:aws:s3:::copy'}}]})""", "target", "replication"),
    Case("getBucketReplication", LAKE, "replication"),
    Case("removeBucketReplication", LAKE, "replication", "replication"),
    Case("setObjectLockConfig", "call('lake', {mode: 'GOVERNANCE', unit: 'Days', validity: 3})", "locked", "lock_rule"),
    Case("getObjectLockConfig", LAKE, "lock_rule"),
    Case("putObjectRetention",
         "call('lake', 'data.csv', {mode: 'GOVERNANCE', retainUntilDate: '2050-01-01T00:00:00.000Z'})",
         "locked", "retention"),
    Case("getObjectRetention", DATA, "retention"),
    Case("setObjectLegalHold", "call('lake', 'data.csv', {status: 'ON'})", "locked", "hold"),
    Case("getObjectLegalHold", DATA, "hold"),
    Case("makeRequest", f"byCallback(done => call({GET}, '', [200], '', true, done))"),
    Case("makeRequestAsync", f"call({GET})"),
    Case("makeRequestAsyncOmit", f"(await call({GET})).statusCode"),
    Case("makeRequestStream",
         f"byCallback(done => call({GET}, Buffer.alloc(0), {EMPTY_SHA256}, [200], '', true, done))"),
    Case("makeRequestStreamAsync", f"call({GET}, '', {EMPTY_SHA256}, [200], '')"),
    Case("calculatePartSize", "call(2 ** 40)"),
    Case("setCredentialsProvider", """(await call(new CredentialProvider({accessKey: 'nobody', secretKey: 'wrong'})),
         client.listBuckets())""", fails=True),
    Case("setRequestOptions", f"(call({{family: 4}}), {EXISTS})"),
    Case("setS3TransferAccelerate", f"(call('127.0.0.1'), {EXISTS})"),
    Case("setAppInfo", f"(call('tester', '1'), trace(() => {EXISTS}))", then=traced),
    Case("traceOn", f"trace(() => {EXISTS})", then=traced),
    Case("traceOff", f"trace(() => (call(), {EXISTS}))", then=traced),
]
ERRORS = {"NotImplemented": ["selectObjectContent"]}
FIELDS = {
    "events name the region, and no owner or rule": (EVENT_FIELDS, ["listenBucketNotification"]),
    "MinIO's own elements are left out": (RULE_FIELDS, ["getBucketReplication"]),
}
COMPARISON = Comparison(CASES, ERRORS, fields=FIELDS)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    node = find_program("node")
    assert node, "node is not installed: ./dev test installs it"
    folder = tmp_path_factory.mktemp("minio-js")
    npm_projects.install("minio-js", folder)
    driver = shutil.copy(pathlib.Path(__file__).with_name("minio_js.mjs"), folder)
    return lambda store, case: run_driver([node, driver], store,
                                          {"method": case.method, "call": fill(case.call, store)})


def test_every_method_has_a_case(stores, run):
    with stores[1].prepared([], []):
        COMPARISON.check_coverage(run(stores[1], Case("", "methods()")).result)


@COMPARISON.each_case
def test_minio_js(stores, run, case):
    COMPARISON.check(stores, case, run)
