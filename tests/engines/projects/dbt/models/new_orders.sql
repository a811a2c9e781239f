{{ config(materialized='view') }}

select cast(id as bigint) as id, cast(customer as bigint) as customer, cast(amount as bigint) as amount,
       cast(updated_at as timestamp(6)) as updated_at
from {{ source('files', 'orders') }}
