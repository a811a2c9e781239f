import { PageHeader } from "../shared";

export function Overview() {
  return <PageHeader title="Overview" />;
}
