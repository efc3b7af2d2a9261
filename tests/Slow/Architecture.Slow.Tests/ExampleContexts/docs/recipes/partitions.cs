abstract class ShopDb
{
    public abstract Task PublishAsync(string tenant, long token, CancellationToken cancellationToken);
}
