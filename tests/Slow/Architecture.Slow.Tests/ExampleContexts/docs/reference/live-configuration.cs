sealed class PriceRules
{
    public decimal Vat { get; set; }
}
