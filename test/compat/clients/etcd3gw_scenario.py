"""Uses etcd's JSON gateway through etcd3gw. The argument is the server's host:port."""

import sys

import etcd3gw

host, port = sys.argv[1].split(":")
etcd = etcd3gw.client(host=host, port=int(port))

assert etcd.create("app/mode", "fast")
assert not etcd.create("app/mode", "late")
assert etcd.put("app/host", "north")
assert etcd.replace("app/mode", "fast", "slow")
assert not etcd.replace("app/mode", "fast", "late")
assert [value for value, _ in etcd.get_prefix("app/")] == [b"north", b"slow"]

events, cancel = etcd.watch("app/mode", start_revision=1)
assert [next(events)["kv"]["value"] for _ in range(2)] == [b"fast", b"slow"]
assert etcd.delete_prefix("app/")
assert next(events)["type"] == "DELETE"
cancel()
assert etcd.get("app/mode") == []

lease = etcd.lease(ttl=600)
etcd.put("workers/a", "up", lease=lease)
assert lease.keys() == [b"workers/a"]
assert lease.refresh() == 600
assert lease.revoke()
assert etcd.get("workers/a") == []

first, second = etcd.lock("nightly", ttl=600), etcd.lock("nightly", ttl=600)
assert first.acquire()
assert not second.acquire()
assert first.is_acquired() and not second.is_acquired()
assert first.release()
assert second.acquire()
