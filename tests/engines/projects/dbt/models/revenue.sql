{{ config(materialized='table') }}

select customers.region, sum(orders.amount) as amount
from {{ ref('orders') }} as orders
join {{ source('raw', 'customers') }} as customers on customers.id = orders.customer
group by customers.region
