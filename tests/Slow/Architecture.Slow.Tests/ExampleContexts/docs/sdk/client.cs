global using Polly;
global using static ExampleContext;

static class ExampleContext
{
    public static ReadOnlyMemory<byte> data => default;
}

sealed record Price(int Cents);

// A stub for the output of the System.Text.Json source generator.
partial class Json() : JsonSerializerContext(null)
{
    public static Json Default => new();
    public JsonTypeInfo<Price> Price => null!;
    protected override System.Text.Json.JsonSerializerOptions? GeneratedSerializerOptions => null;
    public override JsonTypeInfo? GetTypeInfo(Type type) => null;
}
