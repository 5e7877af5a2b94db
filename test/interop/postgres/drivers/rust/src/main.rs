//! Prints what the crate postgres reads from the table kinds. The argument is a URL.
//!
//! The crate rejects each parameter and column whose described type is not that of its Rust value.

use std::fmt::Debug;

use chrono::{DateTime, NaiveDate, Utc};
use postgres::types::{FromSqlOwned, ToSql};
use postgres::{Client, Error, NoTls};
use rust_decimal::Decimal;

fn show<T: FromSqlOwned + Debug>(client: &mut Client, label: &str, sql: &str, values: &[&(dyn ToSql + Sync)]) -> Result<(), Error> {
    let found: Vec<T> = client.query(sql, values)?.iter().map(|row| row.get(0)).collect();
    println!("{label} {found:?}");
    Ok(())
}

fn read<T: FromSqlOwned + Debug>(client: &mut Client, column: &str) -> Result<(), Error> {
    show::<Option<T>>(client, column, &format!("select {column} from kinds order by id"), &[])
}

/// Reads a column, and compares it with one of its own values.
fn compare<T: FromSqlOwned + ToSql + Sync>(client: &mut Client, column: &str) -> Result<(), Error> {
    read::<T>(client, column)?;
    let value: T = client.query_one(&format!("select {column} from kinds where id = $1"), &[&2i64])?.get(0);
    for operator in ["=", ">"] {
        let sql = format!("select id from kinds where {column} {operator} $1 order by id");
        show::<i64>(client, &format!("{column} {operator}"), &sql, &[&value])?;
    }
    Ok(())
}

fn main() -> Result<(), Error> {
    let client = &mut Client::connect(&std::env::args().nth(1).expect("a URL"), NoTls)?;
    compare::<bool>(client, "flag")?;
    for column in ["i8", "i16", "i32"] {
        compare::<i32>(client, column)?;
    }
    compare::<i64>(client, "i64")?;
    compare::<f32>(client, "f32")?;
    compare::<f64>(client, "f64")?;
    compare::<Decimal>(client, "price")?;
    compare::<String>(client, "words")?;
    compare::<Vec<u8>>(client, "bytes")?;
    compare::<NaiveDate>(client, "day")?;
    compare::<DateTime<Utc>>(client, "instant")?;
    compare::<uuid::Uuid>(client, "key")?;
    compare::<String>(client, "props")?;
    for column in ["scores", "labels", "geo"] {
        read::<serde_json::Value>(client, column)?;
    }

    show::<i64>(client, "any", "select id from kinds where id = any($1) order by id", &[&vec![1i64, 3]])?;
    show::<i64>(client, "sum", "select sum(i16 + $1) from kinds", &[&5i32])?;
    show::<i64>(client, "page", "select id from kinds order by id limit $1 offset $2", &[&2i64, &1i64])?;
    show::<i64>(client, "pair", "select id from kinds where (region, id) > ($1, $2) order by id", &[&"north", &1i64])?;
    show::<u32>(client, "oid", "select typelem from pg_type where oid = $1", &[&1016u32])?;

    let mut transaction = client.transaction()?;
    let portal = transaction.bind("select id from kinds where id > $1 order by id", &[&0i64])?;
    for _ in 0..2 {
        let part: Vec<i64> = transaction.query_portal(&portal, 3)?.iter().map(|row| row.get(0)).collect();
        println!("portal {part:?}");
    }
    transaction.commit()
}
