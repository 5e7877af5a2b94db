"""The owner of the AWS account. Each argument is the name of a step, and the last result is printed as JSON."""

import json
import os
import sys
import urllib.request

import boto3
from pyiceberg.catalog.glue import GlueCatalog

GLUE, S3 = os.environ["AWS_ENDPOINT_URL_GLUE"], os.environ["AWS_ENDPOINT_URL_S3"]
NAME = "tracking.page_views"


def load():
    return GlueCatalog("aws", **{"glue.endpoint": GLUE, "s3.endpoint": S3, "s3.region": os.environ["AWS_REGION"]}).load_table(NAME)


def prepare():
    """Creates the bucket and a role's temporary keys. From then on, moto checks each signature for Glue with botocore."""
    boto3.client("s3").create_bucket(Bucket="lake", CreateBucketConfiguration={"LocationConstraint": os.environ["AWS_REGION"]})

    def allowing(**statement):
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})

    iam = boto3.client("iam", endpoint_url=GLUE)
    role = iam.create_role(RoleName="node", AssumeRolePolicyDocument=allowing(Action="sts:AssumeRole", Principal={"AWS": "*"}))
    actions = os.environ["ACTIONS"].split() + ["glue:GetDatabase"]  # PyIceberg shares the role, and needs that to commit
    iam.put_role_policy(RoleName="node", PolicyName="glue", PolicyDocument=allowing(Action=actions, Resource="*"))
    keys = boto3.client("sts", endpoint_url=GLUE).assume_role(RoleArn=role["Role"]["Arn"], RoleSessionName="node")["Credentials"]

    urllib.request.urlopen(urllib.request.Request(GLUE + "/moto-api/reset-auth", b"0", {"Content-Type": "text/plain"})).close()
    return {
        "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
        "AWS_SESSION_TOKEN": keys["SessionToken"],
    }


def alter():
    """Changes the table as an engine does, and then as Glue's console does."""
    with load().transaction() as change:
        change.set_properties({"read.split.target-size": "1000000"})
        change.update_schema().update_column("id", doc="the key").commit()

    glue = boto3.client("glue")
    table = glue.get_table(DatabaseName="tracking", Name="page_views")["Table"]
    table = {key: table[key] for key in ("Name", "TableType", "Parameters", "StorageDescriptor")}
    table["Description"] = "all clicks"
    table["Parameters"]["team"] = "web"
    table["StorageDescriptor"]["Columns"][1]["Comment"] = "the page"
    glue.update_table(DatabaseName="tracking", TableInput=table)


def empty():
    """Deletes all files of the export."""
    boto3.resource("s3").Bucket("lake").objects.all().delete()


def read():
    table = load()
    entry = boto3.client("glue").get_table(DatabaseName="tracking", Name="page_views")["Table"]
    columns = entry["StorageDescriptor"]["Columns"]
    files = [file.key for file in boto3.resource("s3").Bucket("lake").objects.all() if file.key.endswith(".metadata.json")]
    return {
        "Rows": {row["id"]: row["url"] for row in table.scan().to_arrow().to_pylist()},
        "Types": [column["Type"] for column in columns],
        "InGlue": [entry.get("Description", ""), entry["Parameters"].get("team", "")] + [c.get("Comment", "") for c in columns[:2]],
        "InFile": [table.properties.get("read.split.target-size", ""), table.schema().find_field("id").doc or ""],
        "Files": [file for file in files if "/metadata/v" not in file],
    }


print(json.dumps([globals()[step]() for step in sys.argv[1:]][-1]))
