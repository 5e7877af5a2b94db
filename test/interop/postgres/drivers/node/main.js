// Prints what node-postgres reads from the table kinds. It sends each parameter as text without a type. The argument is a URL.

import pg from "pg";

const comparable = "flag i8 i16 i32 i64 f32 f64 price words bytes day instant key props".split(" ");
const pool = new pg.Pool({ connectionString: process.argv[2], max: 2 });

async function show(label, text, ...values) {
  const result = await pool.query({ text, values, rowMode: "array" });
  console.log(label, JSON.stringify(result.rows.flat()));
}

const { rows, fields } = await pool.query("select * from kinds order by id");
console.log(fields.map((field) => `${field.name} ${field.dataTypeID} ${field.dataTypeModifier}`).join("\n"));
console.log(rows.map((row) => JSON.stringify(row)).join("\n"));

for (const column of comparable) {
  for (const operator of ["=", ">"]) {
    await show(`${column} ${operator}`, `select id::int from kinds where ${column} ${operator} $1 order by id`, rows[1][column]);
  }
}
await show("any", "select id::int from kinds where id = any($1) order by id", [1, 3]);
await show("any price", "select id from kinds where price = any($1)", [0.045, -649.37]);
await show("sum", "select i16 + $1 from kinds order by id", 5);
await show("interval", "select instant + $1 * interval '1 day' from kinds order by id", 2);
await show("pair", "select id from kinds where (region, id) > ($1, $2) order by id", "north", 1);
await show("field", "select id from kinds where geo->>'zip' = $1", "2");
await show("page", "select id from kinds order by id limit $1 offset $2", 2, 1);
await show("numbers", "select count(*), sum(i16), max(length(region)) from kinds where id > $1", 0);
await pool.end();
