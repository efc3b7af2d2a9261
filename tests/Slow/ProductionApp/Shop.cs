namespace Coordination.ProductionApp;

internal sealed class Shop
{
    public string[] Tenants { get; set; } = [];
}
