"""The client that openapi-python-client makes from the description. Argument: the address of a node."""

import io
import sys

from skerry_client import Client
from skerry_client.api.default import (
    change_bounded,
    change_counter,
    change_map,
    delete_keys,
    get_counter,
    get_key,
    get_map,
    get_status,
    list_keys,
    run_transaction,
    set_key,
    swap_key,
)
from skerry_client.models import BoundedBodyType0, CounterBodyType0, MapBodyType0, Problem, SwapBody, TxnBody
from skerry_client.types import File

client = Client(base_url=sys.argv[1])
key = "generated/a b/../é?#"


def check(got, wanted):
    assert got == wanted, f"{got!r}, not {wanted!r}"


written = set_key.sync(key, client=client, body=File(payload=io.BytesIO(b"a")))
check(written.outcome, "applied")
read = get_key.sync_detailed(key, client=client)
check(read.parsed.value, "a")
check([entry.key for entry in list_keys.sync(client=client, prefix="generated/").entries], [key])

tag = read.headers["ETag"]
check(set_key.sync(key, client=client, body=File(payload=io.BytesIO(b"b")), if_match=tag).outcome, "applied")
late = set_key.sync(key, client=client, body=File(payload=io.BytesIO(b"c")), if_match=tag)
check((type(late), late.status), (Problem, 412))
refused = swap_key.sync(key, client=client, body=SwapBody(new_value="c", old_value="x"))
check((refused.outcome, refused.value), ("refused", "b"))
check(swap_key.sync(key, client=client, body=SwapBody(new_value="c", old_value="b")).outcome, "applied")

change_counter.sync("generated/count", client=client, body=CounterBodyType0(add=5))
check(get_counter.sync("generated/count", client=client, timeout=5000).view.total, "5")

stock, customer = "generated/stock", "generated/customer"
change_bounded.sync(stock, client=client, body=BoundedBodyType0(add=3))
change_map.sync(customer, client=client, body=MapBodyType0.from_dict({"update": {"tags": ["a", None]}}))
sale = TxnBody.from_dict(
    {
        "then": [
            {"boundedCounter": stock, "take": 2},
            {"counter": "generated/count", "add": 2},
            {"map": customer, "update": {"lastOrder": 9}},
        ],
        "else": [{"read": customer, "type": "map"}],
    }
)
sold = run_transaction.sync(client=client, body=sale)
check((sold.succeeded, sold.results[0].view.total, sold.results[1].view.total), (True, "1", "7"))
fields = {"lastOrder": 9, "tags": ["a", None]}
missed = run_transaction.sync(client=client, body=sale)
check((missed.succeeded, missed.short, missed.results[0].view.fields.to_dict()), (False, [stock], fields))
check(get_map.sync(customer, client=client).view.fields.to_dict(), fields)
check(list_keys.sync(client=client, prefix=customer).entries[0].view.fields.to_dict(), fields)

check(get_status.sync(client=client).kind, "status")
check(delete_keys.sync(client=client, prefix="generated/").deleted, 4)
