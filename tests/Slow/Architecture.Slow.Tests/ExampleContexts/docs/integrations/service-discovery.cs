global using static Injected;
global using System.Net.WebSockets;
global using Microsoft.AspNetCore.Http.Connections;
global using Microsoft.AspNetCore.SignalR.Client;
global using Microsoft.Extensions.Primitives;
global using Yarp.ReverseProxy.Configuration;
global using Yarp.ReverseProxy.ServiceDiscovery;

static class Injected
{
    public static IHttpClientFactory clients => null!;
}

static class Inventory
{
    public sealed class InventoryClient(Grpc.Core.CallInvoker invoker) : Grpc.Core.ClientBase(invoker);
}
