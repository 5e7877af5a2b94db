module nyala/clients/go

go 1.24
