import { PageHeader } from "../shared";

export default function TablesApp() {
  return <PageHeader title="Tables" />;
}
