"""Writes events.parquet with Spark: a row with every type, and then rows that have only an id."""

from pyspark.sql import SparkSession

VALUES = """select -9223372036854775807L id, true flag, -128Y tiny, 32767S small, 7 medium, 0.1F ratio, double('-0.0') score,
    1234567890123456789012345678.1234567890BD amount, 'é😀' name, X'00FF' raw, '00000000-0000-0000-0000-00000000000a' guid,
    date '1500-03-01' day, timestamp '1500-03-01 01:02:03.456789Z' moment, '{"z":1.50,"a":[12345678901234567890]}' doc,
    array('a', null) tags, map(7, array(double('NaN'))) props, array(named_struct('sku', 'x', 'due', date '2026-01-02')) items"""

spark = SparkSession.builder.getOrCreate()
spark.sql(VALUES).unionByName(spark.range(30_000, numPartitions=2), allowMissingColumns=True).write.parquet("events.parquet")
