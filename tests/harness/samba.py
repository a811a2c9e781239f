"""Debian's Samba as a domain controller that serves only LDAP. It needs root, and a network namespace for its ports."""

import base64
import os
import pathlib
import socket
import subprocess

from harness.certificates import Authority
from harness.events import eventually
from harness.ldap import PASSWORD, Entries

DOMAIN = "dc=corp,dc=test"
# Those of docs/ldap.md.
USER_FILTER = "(&(objectCategory=person)(sAMAccountName=%s))"
GROUP_FILTER = "(&(objectClass=group)(member:1.2.840.113556.1.4.1941:=%d))"
ENABLED, DISABLED = "544", "546"  # userAccountControl of an account that needs no password.
# One transaction on the stopped server is far cheaper than a request for each entry.
LOAD = """\
import sys
from samba import auth, param, samdb
settings = param.LoadParm()
settings.load(sys.argv[1])
database = samdb.SamDB(settings.samdb_url(), session_info=auth.system_session(), lp=settings)
database.set_pwdProperties("0")
database.setpassword("(cn=Administrator)", sys.argv[2])
database.transaction_start()
database.add_ldif(sys.stdin.read())
database.transaction_commit()
"""


def unit_entry(dn):
    return f"dn: {dn}\nobjectClass: organizationalUnit\n\n"


def user_entry(dn, login, signs_in=False):
    password = base64.b64encode(f'"{PASSWORD}"'.encode("utf-16-le")).decode()
    return (f"dn: {dn}\nobjectClass: user\nsAMAccountName: {login}\nuserAccountControl: {ENABLED}\n"
            + f"unicodePwd:: {password}\n" * signs_in + "\n")


def group_entry(dn, members, is_distribution=False):
    kind = 8 if is_distribution else 8 - 2**31  # Universal.
    return f"dn: {dn}\nobjectClass: group\ngroupType: {kind}\n" + "".join(f"member: {one}\n" for one in members) + "\n"


class Samba(Entries):
    manager, port = "Administrator@corp.test", 389

    def __init__(self, folder, entries):
        self.folder, self.entries, self.process = pathlib.Path(folder), entries, None
        self.authority = Authority(self.folder)

    def __enter__(self):
        folder, configuration = self.folder, self.folder / "etc/smb.conf"
        subprocess.run(["samba-tool", "domain", "provision", "-s", os.devnull, f"--targetdir={folder}", "--quiet",
                        "--realm=CORP.TEST", "--domain=CORP", "--host-name=dc", "--dns-backend=NONE",
                        "--option=vfs objects=dfs_samba4 acl_xattr xattr_tdb"], check=True)
        entries = user_entry(f"cn=firn,cn=Users,{DOMAIN}", "firn", signs_in=True) + self.entries
        subprocess.run(["/usr/bin/python3", "-c", LOAD, configuration, PASSWORD], input=entries, text=True, check=True)
        certificate, key = self.authority.issue("dc")
        os.chmod(key, 0o600)
        # The paths of Samba's sockets must be short.
        short = {name: f"/proc/self/cwd/{part}" for name, part in [
            ("private dir", "private"), ("lock directory", ""), ("ncalrpc dir", "rpc"), ("pid directory", "")]}
        options = {"server services": "ldap", "interfaces": "127.0.0.1", "bind interfaces only": "yes",
                   "ldap server require strong auth": "no", "log file": folder / "log", "tls keyfile": key,
                   "tls certfile": certificate, "tls cafile": self.authority.file} | short
        command = ["/usr/sbin/samba", "-i", "-M", "single", "-s", configuration]
        with open(folder / "samba.log", "wb") as log:
            # It also ends when its standard input closes.
            self.process = subprocess.Popen(command + [f"--option={name}={value}" for name, value in options.items()],
                                            stdin=subprocess.PIPE, stdout=log, stderr=log, cwd=folder)
        eventually(self.listens)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def listens(self):
        assert self.process.poll() is None, (self.folder / "samba.log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 636)) == 0

    def settings(self, **more):
        values = {"SERVER": "127.0.0.1", "CA": str(self.authority.file), "BIND_DN": "firn@corp.test",
                  "BIND_PASSWORD": PASSWORD, "USER_BASE": DOMAIN, "USER_FILTER": USER_FILTER, "GROUP_BASE": DOMAIN,
                  "GROUP_FILTER": GROUP_FILTER, "SYNC_INTERVAL": "1s"} | more
        return {f"FIRN_LDAP_{name}": value for name, value in values.items()}
