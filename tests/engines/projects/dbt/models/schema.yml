sources:
  - name: files
    database: landing
    tables:
      - name: orders
  - name: raw
    tables:
      - name: customers

models:
  - name: orders
    columns:
      - name: id
        data_tests: [unique]
