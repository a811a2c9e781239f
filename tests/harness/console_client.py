"""The console's port without a browser: the test decides which cookies and headers are sent."""

import copy
import http.cookies

import requests

SESSION = "/console/v1/session"


class ConsoleClient:
    """Keeps cookies as a browser would, and sends the CSRF token once it is signed in. Follows no redirect."""

    def __init__(self, server, **headers):
        self.server = server
        self.headers = {name.replace("_", "-"): value for name, value in headers.items()}
        self.cookies = {}
        self.session = {}

    def request(self, method, path, headers=None, **options):
        """A header with the value None is left out."""
        sent = {"Cookie": self.cookie_header() or None, "X-Firn-CSRF": self.session.get("csrf_token")}
        response = requests.request(method, self.server.console_url + path, allow_redirects=False, timeout=60,
                                    headers=sent | self.headers | (headers or {}),
                                    verify=str(self.server.ca_file) if self.server.ca_file else True, **options)
        for name, cookie in cookies_of(response).items():
            self.cookies.pop(name, None)
            if cookie["max-age"] != "0":
                self.cookies[name] = cookie.value
        return response

    def get(self, path, **options):
        return self.request("GET", path, **options)

    def cookie_header(self):
        return "; ".join(f"{name}={value}" for name, value in self.cookies.items())

    def try_sign_in(self, access_key, secret_key, **options):
        return self.request("POST", SESSION, json={"access_key": access_key, "secret_key": secret_key}, **options)

    def sign_in(self, user=None):
        """As the root, or as `user`."""
        user = user or self.server
        response = self.try_sign_in(user.access_key, user.secret_key)
        assert response.status_code == 200, response.text
        self.session = response.json()
        return self

    def begin_oidc(self, provider):
        """Visits the provider, and returns the path and query of the callback."""
        offered = {each["name"]: each["id"] for each in self.get("/console/v1/sign-in").json()["providers"]}
        started = self.get("/console/v1/oidc/start", params={"provider": offered[provider.name]})
        assert started.headers["Location"].startswith(provider.url), started.headers
        callback = requests.get(started.headers["Location"], allow_redirects=False, timeout=60).headers["Location"]
        assert callback.startswith(self.server.console_url), callback
        return callback.removeprefix(self.server.console_url)

    def finish_oidc(self, callback):
        """Returns the code of the failure, or None if the client is now signed in."""
        location = self.get(callback).headers["Location"]
        current = self.get(SESSION)
        assert current.status_code == (200 if location == "/" else 401), location
        self.session = current.json()
        return None if location == "/" else location.removeprefix("/?sign_in_error=")

    def share(self, bucket, key, seconds=600, **more):
        return self.request("POST", "/console/v1/share",
                            json={"bucket": bucket, "key": key, "expires_seconds": seconds} | more)

    def at(self, server):
        """A copy of the cookies at another node. Their names end with the port."""
        other = copy.copy(self)
        other.server = server
        port = server.console_url.rsplit(":", 1)[1]
        other.cookies = {f"{name.rsplit('_', 1)[0]}_{port}": value for name, value in self.cookies.items()}
        return other


def cookies_of(response):
    """The cookies that a response sets, with their attributes."""
    cookies = http.cookies.SimpleCookie()
    for line in response.raw.headers.getlist("Set-Cookie"):
        cookies.load(line)
    return cookies
