namespace Coordination.ProductionApp;

internal sealed class Prices
{
    public int Vat { get; set; }
}
