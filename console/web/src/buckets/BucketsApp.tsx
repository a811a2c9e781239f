import { PageHeader } from "../shared";

export default function BucketsApp() {
  return <PageHeader title="Buckets" />;
}
