module example/node

go 1.22
