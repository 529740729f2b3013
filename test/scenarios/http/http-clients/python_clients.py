"""What requests and httpx have in common. Arguments: which of them, and the address of a node."""

import importlib
import json
import sys
from urllib.parse import quote

name, node = sys.argv[1:]
client = importlib.import_module(name)
kv = f"{node}/v1/kv"
settings = {"port": 8080, "name": "é 😀", "rate": 1.5}
odd_bytes = b"\xff\x00\xc3(\r\n"


def at(key):
    return f"{kv}/{quote(f'{name}/{key}', safe='')}"


def check(got, wanted):
    assert got == wanted, f"{got!r}, not {wanted!r}"


odd = at("a b/../é?#%2F+&=")
check(client.put(odd, json=settings).status_code, 200)
read = client.get(odd, params={"consistent": True})
check(json.loads(read.json()["value"]), settings)
check(client.get(odd, params={"raw": ""}).json(), settings)

body = {"data": odd_bytes} if name == "requests" else {"content": odd_bytes}
check(client.put(at("bytes"), **body).status_code, 200)
check(client.get(at("bytes"), params={"raw": "true"}).content, odd_bytes)

missing = client.get(at("none"))
check((missing.status_code, missing.json()["value"]), (200, None))
check(client.head(odd).headers["ETag"], read.headers["ETag"])

headers = {"If-Match": read.headers["ETag"]}
check(client.put(odd, json={"port": 1}, headers=headers).status_code, 200)
late = client.put(odd, json={"port": 2}, headers=headers)
check((late.status_code, late.json()["code"]), (412, "PRECONDITION_FAILED"))

swap = client.post(f"{odd}/swap", json={"newValue": "b", "oldValue": "a"})
check((swap.status_code, swap.json()["outcome"]), (409, "refused"))
check(client.delete(kv, params={"prefix": f"{name}/"}).json()["deleted"], 2)
