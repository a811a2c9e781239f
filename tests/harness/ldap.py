"""Debian's OpenLDAP server on loopback, and sign-ins through it."""

import base64
import pathlib
import shutil
import signal
import socket
import subprocess
from xml.etree import ElementTree

import requests

from harness.certificates import Authority
from harness.events import eventually
from harness.identities import Identity
from harness.server import free_port

BASE = "dc=example,dc=com"
PEOPLE, GROUPS = f"ou=people,{BASE}", f"ou=groups,{BASE}"
MANAGER, SEARCHER = f"cn=manager,{BASE}", f"cn=searcher,{BASE}"
PASSWORD = "a password (*)"
# Like Active Directory, this server takes a DN without a password as an anonymous bind.
CONFIGURATION = """\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/nis.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
TLSCertificateFile {certificate}
TLSCertificateKeyFile {key}
database mdb
dbnosync
suffix "{base}"
rootdn "{manager}"
rootpw "{password}"
directory {folder}
{more}
access to attrs=userPassword by * auth
access to * by dn.exact="{searcher}" read by * auth
"""


def user_dn(login):
    return f"uid={login},{PEOPLE}"


def group_dn(name):
    return f"cn={name},{GROUPS}"


def ldif(*pairs):
    return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n" for name, value in pairs) + "\n"


class Entries:
    """Changes the entries of the server at `port`."""

    manager = MANAGER

    def change(self, text):
        command = ["ldapmodify", "-a", "-x", "-H", f"ldap://127.0.0.1:{self.port}", "-D", self.manager, "-w", PASSWORD]
        done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done

    def set(self, dn, attribute, *values):
        self.change(ldif(("dn", dn))[:-1] + f"changetype: modify\nreplace: {attribute}\n"
                    + ldif(*((attribute, value) for value in values)))

    def move(self, dn, new):
        name, _, parent = new.partition(",")
        self.change(f"dn: {dn}\nchangetype: modrdn\nnewrdn: {name}\ndeleteoldrdn: 1\nnewsuperior: {parent}\n\n")
        return new

    def remove(self, dn):
        self.change(ldif(("dn", dn))[:-1] + "changetype: delete\n\n")


class Slapd(Entries):
    """It has the entries PEOPLE, GROUPS and SEARCHER. Every account has PASSWORD."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.authority = Authority(self.folder)
        self.certificate, self.key = self.authority.issue("slapd")
        self.port, self.tls_port, self.process = free_port(), free_port(), None

    def __enter__(self):
        self.start()
        self.add(BASE, "dcObject organization", dc="example", o="Example")
        self.add(PEOPLE, "organizationalUnit", ou="people")
        self.add(GROUPS, "organizationalUnit", ou="groups")
        self.add(SEARCHER, "person", cn="searcher", sn="searcher", userPassword=PASSWORD)
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self, more=""):
        """`more` has further lines of slapd.conf."""
        path = self.folder / "slapd.conf"
        path.write_text(CONFIGURATION.format(certificate=self.certificate, key=self.key, base=BASE, manager=MANAGER,
                                             password=PASSWORD, folder=self.folder, searcher=SEARCHER, more=more))
        # Ubuntu's AppArmor profile confines the program at its usual path.
        program = self.folder / "slapd"
        shutil.copy("/usr/sbin/slapd", program)
        with open(self.folder / "slapd.log", "ab") as log:
            urls = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port}"
            self.process = subprocess.Popen([program, "-d", "stats", "-f", path, "-h", urls], stdout=log, stderr=log)
        eventually(self.listens)

    def listens(self):
        assert self.process.poll() is None, self.log_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.tls_port)) == 0

    def stop(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        self.process.wait()

    def log_text(self):
        return (self.folder / "slapd.log").read_text(errors="replace")

    def add(self, dn, classes, **attributes):
        pairs = [(name, value) for name, values in attributes.items()
                 for value in ([values] if isinstance(values, str) else values)]
        self.change(ldif(("dn", dn), *(("objectClass", each) for each in classes.split()), *pairs))
        return dn

    def add_user(self, login, dn=None, **attributes):
        defaults = {"uid": login, "cn": login, "sn": login, "userPassword": PASSWORD}
        return self.add(dn or user_dn(login), "inetOrgPerson", **defaults | attributes)

    def add_group(self, name, *members):
        return self.add(group_dn(name), "groupOfNames", cn=name, member=[MANAGER, *members])

    def set_members(self, group, *members):
        self.set(group, "member", MANAGER, *members)

    def settings(self, **more):
        """Firn's variables. `more` has others, without the prefix FIRN_LDAP_."""
        values = {"SERVER": f"127.0.0.1:{self.tls_port}", "CA": str(self.authority.file), "BIND_DN": SEARCHER,
                  "BIND_PASSWORD": PASSWORD, "USER_BASE": PEOPLE, "USER_FILTER": "(uid=%s)", "GROUP_BASE": GROUPS,
                  "GROUP_FILTER": "(member=%d)", "SYNC_INTERVAL": "1s"} | more
        return {f"FIRN_LDAP_{name}": value for name, value in values.items()}

    def minio_settings(self):
        """MinIO's variables, without TLS."""
        values = {"SERVER_ADDR": f"127.0.0.1:{self.port}", "SERVER_INSECURE": "on", "LOOKUP_BIND_DN": SEARCHER,
                  "LOOKUP_BIND_PASSWORD": PASSWORD, "USER_DN_SEARCH_BASE_DN": PEOPLE,
                  "USER_DN_SEARCH_FILTER": "(uid=%s)", "GROUP_SEARCH_BASE_DN": GROUPS,
                  "GROUP_SEARCH_FILTER": "(&(objectclass=groupOfNames)(member=%d))"}
        return {f"MINIO_IDENTITY_LDAP_{name}": value for name, value in values.items()}


def try_sign_in(server, login, password=PASSWORD, **more):
    """The text of each element in the response of AssumeRoleWithLDAPIdentity, by its name."""
    form = {"Action": "AssumeRoleWithLDAPIdentity", "Version": "2011-06-15", "LDAPUsername": login,
            "LDAPPassword": password} | more
    root = ElementTree.fromstring(requests.post(server.endpoint, data=form, timeout=60).content)
    return {element.tag.rpartition("}")[2]: element.text for element in root.iter()}


def refusal(server, login, password=PASSWORD, **more):
    """The error code, or None if the user is signed in."""
    return try_sign_in(server, login, password, **more).get("Code")


def sign_in(server, login, **more):
    found = try_sign_in(server, login, **more)
    assert "Code" not in found, found
    return Identity(server, found["AccessKeyId"], found["SecretAccessKey"], found["SessionToken"])
