# Writes, reads and watches keys through Skerry's HTTP API, with failover and safe retries.
# Usage: python3 example.py ENDPOINT...

import http.client, os, sys, time, urllib.error, urllib.request, uuid

endpoints = sys.argv[1:]
token = os.environ.get("SKERRY_ACCESS_TOKEN")


def fail_over(error):
    if isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code != 429:
        raise RuntimeError(error.read().decode()) from error
    endpoints.append(endpoints.pop(0))
    time.sleep(0.5)


def send(method, path, body, headers):
    if token:
        headers["Authorization"] = f"Bearer {token}"
    return urllib.request.urlopen(urllib.request.Request(endpoints[0] + path, body, headers, method=method), timeout=20)


def call(method, path, body=None):
    headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
    for _ in range(20):
        try:
            with send(method, path, body, headers) as response:
                return response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            last = error
            fail_over(error)
    raise last


def watch(prefix):
    headers = {}
    while True:
        try:
            with send("GET", f"/v1/watch?prefix={prefix}&cursor=", None, headers) as stream:
                event = {}
                for line in stream:
                    if line != b"\n":
                        name, _, value = line.decode().rstrip("\n").partition(": ")
                        event[name] = value
                        continue
                    if "data" in event and "event" not in event:  # A named event is an error, and the stream ends.
                        yield event["data"]
                    if "id" in event:
                        headers["Last-Event-ID"] = event["id"]
                    event = {}
            fail_over(None)
        except (OSError, http.client.HTTPException) as error:
            fail_over(error)


if __name__ == "__main__":
    call("POST", "/v1/counter/starts?timeout=5000", b'{"add": 1}')
    call("PUT", "/v1/kv/app%2Fmode?timeout=5000", b"fast")
    print("app/mode =", call("GET", "/v1/kv/app%2Fmode?raw&timeout=5000"), flush=True)
    for change in watch("app%2F"):
        print(change, flush=True)
