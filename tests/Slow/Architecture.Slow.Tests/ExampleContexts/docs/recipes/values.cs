global using static ExampleContext;

static class ExampleContext
{
    public static void Show(Price price)
    {
    }
}

sealed record Price(string Currency, decimal Amount);

// A stub for the output of the System.Text.Json source generator.
sealed class ShopJson
{
    public static ShopJson Default => new();
    public JsonTypeInfo<Price> Price => null!;
}
