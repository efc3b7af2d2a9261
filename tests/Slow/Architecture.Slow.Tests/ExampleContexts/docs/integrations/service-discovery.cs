static class Inventory
{
    public sealed class InventoryClient(Grpc.Core.CallInvoker invoker) : Grpc.Core.ClientBase(invoker);
}
