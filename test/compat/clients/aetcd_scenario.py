"""Uses etcd's gRPC API through aetcd. The argument is the server's host:port."""

import asyncio
import sys

import aetcd


async def keys(etcd):
    await etcd.put(b"app/mode", b"fast")
    await etcd.put(b"app/host", b"north")
    events = aiter(await etcd.watch(b"app/mode"))
    assert await etcd.replace(b"app/mode", b"fast", b"slow")
    assert not await etcd.replace(b"app/mode", b"fast", b"late")
    assert [pair.value for pair in await etcd.get_prefix(b"app/")] == [b"north", b"slow"]
    assert (await etcd.delete_prefix(b"app/")).deleted == 2
    assert await etcd.get(b"app/mode") is None
    assert (await anext(events)).kv.value == b"slow"
    assert (await anext(events)).kind == aetcd.EventKind.DELETE


async def locks(etcd):
    first, second = etcd.lock(b"nightly", ttl=600), etcd.lock(b"nightly", ttl=600)
    assert await first.acquire()
    assert not await second.acquire(timeout=0)
    await first.refresh()
    assert await first.is_acquired() and not await second.is_acquired()
    waiting = asyncio.create_task(second.acquire(timeout=60))
    assert await first.release()
    assert await waiting


async def main():
    host, port = sys.argv[1].split(":")
    async with aetcd.Client(host=host, port=int(port)) as etcd:
        await keys(etcd)
        await locks(etcd)


asyncio.run(main())
