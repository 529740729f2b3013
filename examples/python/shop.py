# Sells an item in one transaction, and then follows the customer's map, through Skerry's HTTP API.
# Usage: python3 shop.py ENDPOINT...

import json, sys, time, uuid

from example import call, watch


def post(path, body, query=""):
    return json.loads(call("POST", f"{path}?timeout=5000{query}", json.dumps(body).encode()))


def sell(order, amount):
    sale = {
        "if": [{"key": f"order/{order}", "value": None}],
        "then": [
            {"boundedCounter": "stock/tea", "take": amount},
            {"counter": "sold/tea", "add": amount},
            {"map": "customer/7", "update": {"lastOrder": order}},
            {"set": f"order/{order}", "value": "paid", "expiresInMs": 86_400_000},
        ],
        "else": [{"read": "stock/tea", "type": "boundedCounter"}],
    }
    for _ in range(20):
        response = post("/v1/txn", sale, "&scope=region")  # Only a region can decide a condition on several keys.
        stock = response["results"][0].get("view", {"total": "0"})
        if response["succeeded"]:
            return f"sold {amount}, {stock['total']} left"
        if "short" not in response:
            return f"order {order} exists already"
        if int(stock["total"]) < amount:
            return f"cannot sell {amount}, only {stock['total']} left"
        time.sleep(0.25)  # This region has requested more from the others.
    sys.exit("the remaining stock belongs to regions that cannot be reached")


post("/v1/bounded/stock%2Ftea", {"add": 3})
print(sell(uuid.uuid4().hex[:8], 2), flush=True)
print(sell(uuid.uuid4().hex[:8], 1000), flush=True)
for data in watch("customer%2F"):
    for event in json.loads(data)["events"]:
        print(event["key"], json.dumps(event["view"]["fields"]) if "view" in event else "deleted", flush=True)
