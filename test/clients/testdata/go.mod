module repeat

go 1.24

require nyala/clients/go v0.0.0

replace nyala/clients/go => ../../../clients/go
