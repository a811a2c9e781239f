import { IfAllowed, PageHeader } from "../shared";
import { Limits } from "./Limits";
import { Top } from "./Top";

export default function LoadApp() {
  return (
    <>
      <PageHeader
        title="Load"
        manual="load-limits.md"
        description="Who causes the load now, and the limits that keep one team from starving another."
      />
      <IfAllowed to={{ action: "firn:GetLoad" }}>
        <Top />
      </IfAllowed>
      <IfAllowed to={{ action: "firn:ListLimits" }}>
        <Limits />
      </IfAllowed>
    </>
  );
}
