-- The source's tables, and random changes of them.
create type mood as enum ('sad', 'calm', 'glad');
create sequence ids;
create table items (
	id bigint primary key, amount int not null, yes bool, small smallint, single real, double float8, price numeric(12,2) not null,
	free numeric, name text not null, day date, clock time, at timestamp, at3 timestamp(3), atz timestamptz, uid uuid, feeling mood,
	body text not null, bytes bytea, doc jsonb, numbers int[], days date[]);
-- Large values of these columns are TOASTed, because they are not compressed.
alter table items alter body set storage external, alter bytes set storage external, alter doc set storage external,
	alter numbers set storage external, alter days set storage external;
create table cart (id int primary key);
-- Two shards with the same keys, which Debezium routes to one topic.
create table stock_1 (id int primary key, n int not null);
create table stock_2 (like stock_1 including all);
create view stock as select 'stock_1' as shard, * from stock_1 union all select 'stock_2', * from stock_2;
-- A table without a primary key: a change of Nyala's key is a plain update.
create table tags (name text not null, n int not null);
alter table tags replica identity full;
insert into tags select 'tag ' || i, i from generate_series(1, 20) i;

create function below(n float8) returns bigint language sql as 'select floor(random() * n)';
create function maybe(v anyelement) returns anyelement language sql as 'select case when random() < 0.85 then v end';
create function moment() returns timestamp language sql as $$select timestamp '1900-01-01' + below(8e15) * interval '1 microsecond'$$;
create function size() returns int language sql as 'select case when random() < 0.03 then 600 else below(3) end';
create function words() returns text language sql as $$select repeat(below(1e4) || (array['', ' ', E'\n', '"', '\', 'é', '🦌'])[1 + below(7)], size())$$;

-- Debezium drops the zeros at the end of a numeric without a scale, so there are none.
create procedure add_item() language plpgsql as $$ begin
	insert into items values (nextval('ids'), below(4e9) - 2e9, maybe(random() < 0.5), maybe(below(65536) - 32768), maybe(random()),
		maybe((random() - 0.5) * 10 ^ (below(80) - 40)), (below(1e12) - 5e11) / 100, maybe(trim_scale(round(random()::numeric * 1e20 / 7, below(9)::int))),
		left(words(), 20), maybe(moment()), maybe(moment()), maybe(moment()), maybe(moment()), maybe(moment()),
		maybe(md5(random()::text)::uuid), maybe((enum_range(null::mood))[1 + below(3)]), words(), maybe(convert_to(words(), 'UTF8') || '\x00ff'),
		maybe(jsonb_build_object('a', words())), maybe(array_fill(below(100)::int, array[size()])),
		maybe(array_fill(moment()::date, array[size()])));
end $$;

-- change_small changes the small tables, and truncates the cart and one of the shards.
create procedure change_small(truncated text) language plpgsql as $$
declare
	shard text;
begin
	truncate cart;
	insert into cart select distinct below(100) from generate_series(1, 20);
	foreach shard in array array['stock_1', 'stock_2'] loop
		execute format('insert into %I select i, below(100) from generate_series(1, 30) i where random() < 0.7
			on conflict (id) do update set n = excluded.n', shard);
		execute format('delete from %I where random() < 0.2', shard);
	end loop;
	execute format('truncate %1$I; insert into %1$I select i, -1 from generate_series(1, 5) i', truncated);
	update tags set name = md5(random()::text) where random() < 0.5;
end $$;

-- change changes n rows, in transactions of random sizes.
create procedure change(n int) language plpgsql as $$
declare
	altered bool = exists (select from pg_attribute where attrelid = 'items'::regclass and attname = 'note');
	whole bool = (select relreplident = 'f' from pg_class where oid = 'items'::regclass);
	chosen bigint;
	dice int;
begin
	for i in 1..n loop
		dice = below(100);
		chosen = below((select last_value from ids));
		chosen = (select min(id) from items where id >= chosen);
		if dice < 22 or chosen is null then
			call add_item();
		elsif dice < 36 then
			delete from items where id = chosen;
		elsif dice < 44 and whole then
			update items set id = nextval('ids') where id = chosen;
		elsif dice < 44 then
			-- Without REPLICA IDENTITY FULL, large values reach the new key only if they are written again.
			update items set id = nextval('ids'), body = body || '', bytes = bytes || '', doc = doc::text::jsonb,
				numbers = numbers::text::int[], days = days::text::date[] where id = chosen;
		elsif dice < 54 then
			update items set body = words(), doc = maybe(jsonb_build_array(words())) where id = chosen;
		elsif dice < 70 and altered then
			update items set note = maybe(left(words(), 20)), amount = below(1e15) where id = chosen;
		else
			update items set price = below(1e6) / 100.0, yes = maybe(not yes), at = maybe(moment()) where id = chosen;
		end if;
		if random() < 0.02 then
			commit;
		end if;
	end loop;
end $$;
