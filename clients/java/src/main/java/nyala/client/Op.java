package nyala.client;

/** What a write does with each row. */
public enum Op {
  /** Inserts or replaces the row. Omitted columns get their default, or null. */
  UPSERT,
  /** Inserts the row, unless its key exists. */
  INSERT,
  /** Changes the given columns, if the key exists. */
  UPDATE,
  /** Changes the given columns, or inserts the row, like HBase's Put. A column with a merge rule combines the two values. */
  MERGE,
  /** Deletes the row. Only its key is needed. */
  DELETE
}
