tables:
  - {name: users, columns: [{name: id, type: int64}, {name: name, type: string}, {name: visits, type: int32, default: 0}], primary_key: [id]}
  - {name: counters, columns: [{name: id, type: int64}, {name: hits, type: int8, merge: sum, default: 0}], primary_key: [id]}
  - name: gauges
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - {name: total, type: float64, merge: sum, default: 0}
      - {name: peak, type: float64, merge: max, nullable: true}
  - name: kinds
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - {name: big, type: int64, nullable: true, default: 7}
      - {name: small, type: int8, nullable: true}
      - {name: flag, type: bool, nullable: true}
      - {name: single, type: float32, nullable: true}
      - {name: ratio, type: float64, nullable: true}
      - {name: price, type: 'decimal(38,10)', nullable: true}
      - {name: text, type: string, nullable: true}
      - {name: blob, type: binary, nullable: true}
      - {name: at, type: timestamp, nullable: true}
      - {name: day, type: date, nullable: true}
      - {name: uuid, type: uuid, nullable: true}
      - {name: doc, type: json, nullable: true}
      - {name: numbers, type: list<int64>, nullable: true}
      - {name: blobs, type: 'map<string,binary>', nullable: true}
      - name: items
        type: list<struct>
        nullable: true
        fields: [{name: at, type: timestamp}, {name: doc, type: json}, {name: uuid, type: uuid}, {name: ratio, type: float64}]
